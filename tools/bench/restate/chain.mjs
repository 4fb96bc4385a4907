// A workflow of ten durable steps that do nothing. Prints the port that it listens on.
import http2 from "node:http2";
import * as restate from "@restatedev/restate-sdk";

// The SDK uses this function, which came with Node 22.
Promise.withResolvers ??= () => {
  let resolve, reject;
  const promise = new Promise((yes, no) => ([resolve, reject] = [yes, no]));
  return { promise, resolve, reject };
};

const chain = restate.workflow({
  name: "chain",
  handlers: {
    run: async (ctx) => {
      for (let i = 0; i < 10; i++) await ctx.run(`s${i}`, () => i);
      return "SUCCEEDED";
    },
  },
});

const server = http2.createServer(restate.createEndpointHandler({ services: [chain] }));
server.listen(0, "127.0.0.1", () => console.log(server.address().port));
