from metaflow import FlowSpec, IncludeFile, step


class OnS3(FlowSpec):
    source = IncludeFile("source", default="on_s3.py")

    @step
    def start(self):
        # Metaflow transfers this many artifacts in a subprocess, through files in a temporary directory.
        for number in range(12):
            setattr(self, f"value{number}", number)
        self.next(self.end)

    @step
    def end(self):
        print("sum", sum(getattr(self, f"value{number}") for number in range(12)), "OnS3" in self.source)


if __name__ == "__main__":
    OnS3()
