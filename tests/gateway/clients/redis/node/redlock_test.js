// Tests redlock 4 and 5 with one instance of a gateway, and with three.
const assert = require("node:assert/strict");
const Redlock4 = require("redlock4");
const Redlock5 = require("redlock").default;
const { assertMostHolders, instances, newName, sleep } = require("./support");

const LONG_MS = 60000;
const TAKEN = /attempts|quorum/;

for (const [version, Redlock] of [[4, Redlock4], [5, Redlock5]]) {
  for (const count of [1, 3]) {
    describe(`redlock ${version}, instances: ${count}`, () => {
      const clients = instances.slice(0, count);
      const acquire = (names, ms) => new Redlock(clients, { retryCount: 0 }).acquire(names, ms);
      const release = (lock) => (version === 4 ? lock.unlock() : lock.release());
      const assertTaken = (name) => assert.rejects(acquire([name], LONG_MS), TAKEN);
      // redlock 5 keeps partial grants between its own retries, so waiters could block each other for a whole TTL.
      async function waitFor(name) {
        for (;;) {
          try {
            return await acquire([name], LONG_MS);
          } catch (error) {
            assert.match(error.message, TAKEN);
            await sleep(40 * Math.random());
          }
        }
      }

      it("has one holder at a time", () => {
        const name = newName();
        return assertMostHolders(1, async (work) => {
          const lock = await waitFor(name);
          await work();
          await release(lock);
        });
      });

      it("locks several resources together", async () => {
        const names = [newName(), newName()];
        const lock = await acquire(names, LONG_MS);
        for (const name of names) await assertTaken(name);
        await release(lock);
        await acquire(names, LONG_MS);
      });

      it("gives a lock to the next holder after its TTL, and not before", async () => {
        const name = newName();
        const started = performance.now();
        const first = await acquire([name], 1000);
        await waitFor(name);
        assert.ok(performance.now() - started >= 999);
        await assert.rejects(first.extend(LONG_MS));
      });

      it("extends a lock", async () => {
        const name = newName();
        await (await acquire([name], 2000)).extend(LONG_MS);
        await sleep(2200);
        await assertTaken(name);
      });

      if (version === 5) {
        it("extends a lock by itself", async () => {
          const name = newName();
          await new Redlock(clients).using([name], 2000, { automaticExtensionThreshold: 1500 }, async (signal) => {
            await sleep(3000);
            await assertTaken(name);
            assert.ifError(signal.error);
          });
          await acquire([name], LONG_MS);
        });
      }

      if (count === 3) {
        it("needs two of the instances", async () => {
          const [minority, majority] = [newName(), newName()];
          await clients[0].mset(minority, "other", majority, "other");
          await clients[1].set(majority, "other");
          await acquire([minority], LONG_MS);
          await assertTaken(majority);
        });
      }
    });
  }
}
