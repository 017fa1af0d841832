// Tests all six classes of redis-semaphore. Those for Redlock get three instances of a gateway.
const assert = require("node:assert/strict");
const library = require("redis-semaphore");
const { assertMostHolders, instances, newName, sleep } = require("./support");

// For each class: how many holders fit, the prefix of its key, and the constructor's limit and permits.
const CLASSES = {
  Mutex: [1, "mutex:"],
  Semaphore: [3, "semaphore:", 3],
  MultiSemaphore: [2, "semaphore:", 5, 2],
};

for (const [kind, [room, prefix, ...sizes]] of Object.entries(CLASSES)) {
  for (const [className, clients] of [[kind, instances[0]], [`Redlock${kind}`, instances]]) {
    describe(className, () => {
      const create = (name, options) =>
        new library[className](clients, name, ...sizes, { lockTimeout: 60000, acquireTimeout: 60000, ...options });
      const hasRoom = (name) => create(name, { acquireAttemptsLimit: 1, refreshInterval: 0 }).tryAcquire();
      async function fill(name, options) {
        const holders = Array.from({ length: room }, () => create(name, options));
        for (const holder of holders) await holder.acquire();
        return holders;
      }
      const releaseAll = (holders) => Promise.all(holders.map((holder) => holder.release()));

      it(`never has more holders than ${room}`, () => {
        const name = newName();
        return assertMostHolders(room, async (work) => {
          // Equal intervals could let the same workers split the instances again and again.
          const lock = create(name, { retryInterval: 10 + 40 * Math.random() });
          await lock.acquire();
          await work();
          await lock.release();
        });
      });

      it("has room again after a release", async () => {
        const name = newName();
        const holders = await fill(name);
        assert.equal(await hasRoom(name), false);
        await holders[0].release();
        assert.equal(await hasRoom(name), true);
        await releaseAll(holders);
      });

      it("refreshes its locks", async () => {
        const name = newName();
        const holders = await fill(name, { lockTimeout: 2000, refreshInterval: 200 });
        await sleep(2500);
        assert.equal(await hasRoom(name), false);
        await releaseAll(holders);
      });

      it("lets locks expire that are not refreshed", async () => {
        const name = newName();
        const started = performance.now();
        await fill(name, { lockTimeout: 1000, refreshInterval: 0 });
        await create(name, { lockTimeout: 1000, refreshInterval: 0 }).acquire();
        assert.ok(performance.now() - started >= 998);
      });

      it("reports a lost lock", async () => {
        const name = newName();
        let onLockLost;
        const lost = new Promise((resolve) => (onLockLost = resolve));
        await create(name, { refreshInterval: 100, onLockLost }).acquire();
        await Promise.all(instances.map((instance) => instance.del(prefix + name)));
        assert.ok((await lost) instanceof library.LostLockError);
      });
    });
  }
}
