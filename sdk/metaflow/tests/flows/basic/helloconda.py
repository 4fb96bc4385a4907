from metaflow import FlowSpec, conda, conda_base, step


@conda_base(python="3.11", disabled=True)
class InConda(FlowSpec):
    @step
    def start(self):
        self.next(self.v1)

    @conda(packages={"regex": ">=2024"}, disabled=False)
    @step
    def v1(self):
        import regex

        self.lib_version = regex.__version__
        self.next(self.end)

    @step
    def end(self):
        pass


if __name__ == "__main__":
    InConda()
