from metaflow import FlowSpec, kubernetes, step


class DefaultImage(FlowSpec):
    @kubernetes
    @step
    def start(self):
        self.next(self.end)

    @step
    def end(self):
        pass


if __name__ == "__main__":
    DefaultImage()
