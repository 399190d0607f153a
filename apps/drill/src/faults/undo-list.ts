/** Tracks how to undo each active fault, and sends every change to the guard process immediately. */
import { spawn, type ChildProcess } from 'node:child_process';
import { carryOut, carryOutAll, type Undo, type UndoPorts } from './undo.js';

export class UndoList implements UndoPorts {
  due: readonly Undo[] = [];
  readonly #guard: ChildProcess;

  /** @param entry absolute path of the guard's bundle */
  constructor(
    entry: string,
    readonly warn: UndoPorts['warn'],
  ) {
    // The guard shares standard error, so that it can report a failed undo after the drill has died.
    this.#guard = spawn(process.execPath, [entry], { detached: true, stdio: ['pipe', 'ignore', 'inherit'] });
    this.#guard.stdin!.on('error', () => {});
    this.#guard.unref();
  }

  /** Call this before injecting the fault, so that the guard can undo it if the drill crashes. */
  add(...undos: readonly Undo[]): void {
    this.#change([...this.due, ...undos]);
  }

  /** Tells the guard about a running command. Returns a function to call when the command has ended. */
  readonly onCommand = (pid: number): (() => void) => {
    const undo: Undo = { kind: 'stop-command', pid };
    this.add(undo);
    return () => this.forget([undo]);
  };

  /** Carries out the undos and removes them from the list. If one fails, it stays in the list and its error is thrown. */
  async undo(undos: readonly Undo[]): Promise<void> {
    for (const undo of undos.toReversed()) {
      await carryOut(undo, this);
      this.forget([undo]);
    }
  }

  forget(undos: readonly Undo[]): void {
    this.#change(this.due.filter((one) => !undos.includes(one)));
  }

  /** Undoes every fault, but does not remove a temporary cluster or the test users. Returns the message of each failure. */
  async undoAll(): Promise<string[]> {
    const due = this.due.filter(({ kind }) => kind !== 'end' && kind !== 'clear');
    const failures = await carryOutAll(due, this);
    this.forget(due.filter((undo) => !failures.has(undo)));
    return [...failures.values()];
  }

  /** @param leftToGuard the undos that the guard must still carry out. The guard always retries `exec` undos. */
  close(leftToGuard: readonly Undo[] = []): void {
    this.#change(this.due.filter((undo) => undo.kind === 'exec' || leftToGuard.includes(undo)));
    this.#guard.stdin!.end();
  }

  #change(undos: readonly Undo[]): void {
    this.due = undos;
    this.#guard.stdin!.write(`${JSON.stringify(undos)}\n`);
  }
}
