from metaflow import FlowSpec, Parameter, step


class TwoParameters(FlowSpec):
    trigger_param = Parameter("trigger_param", default="")
    param2 = Parameter("param2", default="1")

    @step
    def start(self):
        self.next(self.end)

    @step
    def end(self):
        pass


if __name__ == "__main__":
    TwoParameters()
