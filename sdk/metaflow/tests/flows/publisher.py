from metaflow import FlowSpec, Parameter, step
from metaflow.integrations import ArgoEvent


class Publisher(FlowSpec):
    directory = Parameter("directory", default="")

    @step
    def start(self):
        payload = {"directory": self.directory, "sizes": [0.5, True], "note": ""}
        self.event_id = ArgoEvent("orders.ready").add_to_payload("rows", 5).safe_publish(payload)
        self.next(self.end)

    @step
    def end(self):
        pass


if __name__ == "__main__":
    Publisher()
