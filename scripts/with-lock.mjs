/**
 * Allows only one process at a time to install or build. `npm ci` would delete what another process has just installed, and two
 * builds would write to the same files. The second process waits, and then finds the work done.
 *
 * The lock is a directory, whose creation is atomic. The holder touches it every second, so the lock of a killed process expires.
 * A pid file would not work: after a reboot, or in a container, another process may have the same pid.
 */
import { mkdirSync, rmSync, statSync, utimesSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';

const LOOK_EVERY_MS = 200;
const TOUCH_EVERY_MS = 1_000;
const HELD_FOR_MS = 10_000;

/** Runs `work` while holding the lock. `work` must not block the event loop, or the lock looks abandoned. */
export async function withLock(lock, work, say = (line) => console.error(line)) {
  for (let hasSaid = false; !taken(lock); hasSaid = true) {
    if (!hasSaid) say(`Waiting for another command that is installing or building (${lock}) ...`);
    await delay(LOOK_EVERY_MS);
  }
  const touching = setInterval(() => {
    try {
      utimesSync(lock, new Date(), new Date());
    } catch {
      // The user removed the lock.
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
