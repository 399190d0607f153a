/**
 * Lets one process at a time install or build: `npm ci` first deletes what another one has just installed, and two builds write to the same
 * place. The second process waits and finds the work done.
 * The lock is a directory, which only one process can create. Its holder touches it every second, so one that was killed is noticed. A pid
 * would not do: after a restart, or in a container, another process may have the same.
 */
import { mkdirSync, rmSync, statSync, utimesSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';

const LOOK_EVERY_MS = 200;
const TOUCH_EVERY_MS = 1_000;
const HELD_FOR_MS = 10_000;

/** Runs `work` while holding the lock. `work` must not block the event loop, or the lock looks abandoned. */
export async function withLock(lock, work, say = (line) => console.log(line)) {
  for (let hasSaid = false; !taken(lock); hasSaid = true) {
    if (!hasSaid) say(`Waiting for another command that is installing or building (${lock}) ...`);
    await delay(LOOK_EVERY_MS);
  }
  const touching = setInterval(() => {
    try {
      utimesSync(lock, new Date(), new Date());
    } catch {
      // Somebody removed the lock on purpose.
    }
  }, TOUCH_EVERY_MS);
  try {
    return await work();
  } finally {
    clearInterval(touching);
    rmSync(lock, { recursive: true, force: true });
  }
}

function taken(lock) {
  try {
    mkdirSync(lock);
    return true;
  } catch (error) {
    if (error.code !== 'EEXIST') throw error;
  }
  const touchedMs = statSync(lock, { throwIfNoEntry: false })?.mtimeMs ?? Infinity;
  if (Date.now() - touchedMs > HELD_FOR_MS) rmSync(lock, { recursive: true, force: true });
  return false;
}
