import os
import sys

from metaflow import FlowSpec, conda, environment, pypi, step


class Wheels(FlowSpec):
    @conda(disabled=True)
    @step
    def start(self):
        self.text = "abc"
        self.next(self.end)

    # Metaflow would download micromamba if it did not find it.
    @environment(vars={"PATH": os.environ["PATH"]})
    @pypi(python="3.12", packages={"iniconfig": "2.0.0"})
    @step
    def end(self):
        from iniconfig import _version

        print(self.text, _version.version, *sys.version_info[:2])


if __name__ == "__main__":
    Wheels()
