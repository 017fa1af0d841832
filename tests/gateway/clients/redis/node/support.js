// What the tests of redlock and redis-semaphore share.
const assert = require("node:assert/strict");
const { setTimeout: sleep } = require("node:timers/promises");
const Redis = require("ioredis");

const instances = [6379, 6380, 6381].map((port) => new Redis(port, "127.0.0.1"));

let names = 0;
const newName = () => `lock${++names}`;

// Six workers call `hold(work)` five times each. It must run `work` while it holds a lock.
async function assertMostHolders(limit, hold) {
  let holders = 0;
  async function work() {
    assert.ok(++holders <= limit, `${holders} holders at the same time`);
    await sleep(5);
    holders--;
  }
  async function worker() {
    for (let round = 0; round < 5; round++) await hold(work);
  }
  await Promise.all(Array.from({ length: 6 }, worker));
}

module.exports = { assertMostHolders, instances, newName, sleep };
