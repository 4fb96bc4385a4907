import os

from metaflow import FlowSpec, kubernetes, step

IMAGE = "localhost/python:1"


class InPods(FlowSpec):
    @kubernetes(image=IMAGE, cpu=2, memory=1024, gpu=1, node_selector="pool=big")
    @step
    def start(self):
        self.places = [os.path.isdir("/tutti-executor")]
        self.next(self.on_node)

    @step
    def on_node(self):
        self.places += [os.path.isdir("/tutti-executor")]
        self.next(self.end)

    @kubernetes(image=IMAGE)
    @step
    def end(self):
        print(*self.places, os.path.isdir("/tutti-executor"))


if __name__ == "__main__":
    InPods()
