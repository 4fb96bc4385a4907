import os

from metaflow import FlowSpec, conda, kubernetes, pypi, step

IMAGE = "localhost/metaflow"


class InPods(FlowSpec):
    @conda(disabled=True)
    @kubernetes(image=IMAGE, cpu=2, memory=1024, gpu=1, node_selector="pool=big")
    @step
    def start(self):
        self.places = [os.path.isdir("/tutti-executor")]
        self.next(self.on_node)

    @conda(disabled=True)
    @step
    def on_node(self):
        self.places += [os.path.isdir("/tutti-executor")]
        self.next(self.end)

    @pypi(python="3.12", packages={"iniconfig": "2.0.0"})
    @kubernetes(image=IMAGE)
    @step
    def end(self):
        from iniconfig import _version

        print(*self.places, os.path.isdir("/tutti-executor"), _version.version)


if __name__ == "__main__":
    InPods()
