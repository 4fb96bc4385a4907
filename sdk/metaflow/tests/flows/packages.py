import os
import sys

from metaflow import FlowSpec, conda, environment, step


class Packages(FlowSpec):
    @conda(disabled=True)
    @step
    def start(self):
        self.text = "abc"
        self.next(self.end)

    # Metaflow would download micromamba if it did not find it.
    @environment(vars={"PATH": os.environ["PATH"]})
    @conda(python="3.12", packages={"six": "1.16.0"})
    @step
    def end(self):
        import six

        print(self.text, six.__version__, *sys.version_info[:2])


if __name__ == "__main__":
    Packages()
