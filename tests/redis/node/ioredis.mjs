// One connection of ioredis, to database 2.
// Answers each line ["name", commands...] with {"value": [an outcome for each]} or {"error": "..."}.
//
// usage: node ioredis.mjs PORT
import { createInterface } from "node:readline";
import Redis from "ioredis";

const redis = new Redis(`redis://127.0.0.1:${process.argv[2]}/2`);
// ioredis would only print these, and go on: in database 0, or by sending commands again.
redis.on("error", (error) => {
  console.error(error);
  process.exit(1);
});
redis.on("reconnecting", () => redis.emit("error", new Error("the gateway has closed the connection")));
redis.defineCommand("double", {
  numberOfKeys: 1,
  lua: "return redis.call('incrby', KEYS[1], redis.call('get', KEYS[1]) or 0)",
});

const succeeded = (value) => ({ value });
const failed = (error) => ({ error: error.message });
const outcomes = (pairs) => pairs.map(([error, value]) => (error ? failed(error) : succeeded(value)));
const actions = {
  together: (commands) => Promise.all(commands.map(([name, ...words]) => redis[name](...words).then(succeeded, failed))),
  pipeline: (commands) => redis.pipeline(commands).exec().then(outcomes),
  multi: (commands) => redis.multi(commands).exec().then(outcomes),
};

for await (const line of createInterface({ input: process.stdin })) {
  const [name, ...commands] = JSON.parse(line);
  console.log(JSON.stringify(await actions[name](commands).then(succeeded, failed)));
}
redis.disconnect();
