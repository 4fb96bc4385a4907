from metaflow import FlowSpec, step


class Nested(FlowSpec):
    @step
    def start(self):
        self.letters = ["x", "y"]
        self.next(self.outer, foreach="letters")

    @step
    def outer(self):
        self.letter, self.numbers = self.input, [1]
        self.next(self.inner, foreach="numbers")

    @step
    def inner(self):
        self.result = f"{self.letter}-{self.input}"
        self.next(self.inner_join)

    @step
    def inner_join(self, inputs):
        self.results = [task.result for task in inputs]
        self.next(self.outer_join)

    @step
    def outer_join(self, inputs):
        self.all_results = [result for task in inputs for result in task.results]
        self.next(self.end)

    @step
    def end(self):
        pass


if __name__ == "__main__":
    Nested()
