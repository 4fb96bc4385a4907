import os
import pathlib
import time

from metaflow import FlowSpec, Parameter, step


class Wide(FlowSpec):
    """No task finishes before all have started."""

    directory = Parameter("directory")

    @step
    def start(self):
        self.items = list(range(24))
        self.next(self.work, foreach="items")

    @step
    def work(self):
        pathlib.Path(self.directory, str(self.input)).touch()
        while len(os.listdir(self.directory)) < len(self.items):
            time.sleep(0.2)
        self.next(self.join)

    @step
    def join(self, inputs):
        self.next(self.end)

    @step
    def end(self):
        pass


if __name__ == "__main__":
    Wide()
