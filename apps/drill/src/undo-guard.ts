/**
 * Undoes the faults of a drill that was killed or crashed. Before every change, the drill sends the current list of undos as one
 * line of JSON. When standard input closes, the guard carries out the last list.
 */
import { rmSync, writeSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { waitUntil } from '@app/runtime';
import { sendSignal } from './faults/send-signal.js';
import { carryOutAll, type Undo } from './faults/undo.js';

const EXIT_WITHIN_MS = 20_000;

function warn(text: string): void {
  try {
    writeSync(2, `triptych drill (guard): ${text}\n`);
  } catch {} // The terminal may be gone, and the remaining undos matter more.
}

// A cancelled CI job signals every process. The guard ignores these signals, and exits after the drill does.
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => {});
let undos: readonly Undo[] = [];
for await (const line of createInterface({ input: process.stdin })) {
  try {
    undos = JSON.parse(line) as Undo[];
  } catch {} // The drill died while writing this line, so it had not yet acted on the change.
}
const failures = await carryOutAll(undos, { warn });
for (const undo of undos) if (undo.kind === 'exec' && !failures.has(undo)) warn(`undone: ${undo.what}`);
for (const undo of undos.filter((one) => one.kind === 'clear'))
  warn(
    failures.has(undo) ? `${failures.get(undo)}; run the drill with --clean ${undo.userPrefix}` : 'all test users are removed',
  );
// Remove the directory of a temporary cluster once its supervisor has exited.
for (const { pid, directory } of undos.filter((undo) => undo.kind === 'end')) {
  await waitUntil(() => !sendSignal(pid, 0), { intervalMs: 100, timeoutMs: EXIT_WITHIN_MS, onTimeout: () => {} });
  rmSync(directory, { recursive: true, force: true });
}
process.exit(0);
