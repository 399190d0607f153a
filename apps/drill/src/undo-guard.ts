/**
 * Undoes the faults of a drill that was killed or crashed. Before every change, the drill sends the current list of undos as one
 * line of JSON. When standard input closes, the guard carries out the last list.
 */
import { rmSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { carryOutAll, sendSignal, type Undo } from './faults/undo.js';

const EXIT_WITHIN_MS = 20_000;

process.on('SIGINT', () => {});
let undos: readonly Undo[] = [];
for await (const line of createInterface({ input: process.stdin })) undos = JSON.parse(line) as Undo[];
await carryOutAll(undos);
// Remove the directory of a temporary cluster once its supervisor has exited.
for (const { pid, directory } of undos.filter((undo) => undo.kind === 'end')) {
  const deadlineMs = performance.now() + EXIT_WITHIN_MS;
  while (sendSignal(pid, 0) && performance.now() < deadlineMs) await sleep(100);
  rmSync(directory, { recursive: true, force: true });
}
process.exit(0);
