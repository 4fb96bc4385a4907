from metaflow import FlowSpec, current, step, trigger_on_finish


@trigger_on_finish(flow="Producer")
class Consumer(FlowSpec):
    @step
    def start(self):
        self.next(self.end)

    @step
    def end(self):
        self.upstream = current.trigger.run.data.done


if __name__ == "__main__":
    Consumer()
