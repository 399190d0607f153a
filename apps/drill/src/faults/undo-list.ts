/** The faults in place at this moment, and how to undo each. The guard process is told of every change before anything else happens. */
import { spawn, type ChildProcess } from 'node:child_process';
import { carryOut, carryOutAll, type Undo } from './undo.js';

export class UndoList {
  due: readonly Undo[] = [];
  readonly #guard: ChildProcess;

  /** @param entry the built guard, an absolute path */
  constructor(entry: string) {
    this.#guard = spawn(process.execPath, [entry], { detached: true, stdio: ['pipe', 'ignore', 'ignore'] });
    this.#guard.stdin!.on('error', () => {});
    this.#guard.unref();
  }

  /** Call this before injecting the fault, so that the guard knows of it in time. */
  add(...undos: readonly Undo[]): void {
    this.#change([...this.due, ...undos]);
  }

  /** Undoes these and removes them from the list. @throws when one cannot be undone; it stays in the list */
  async undo(undos: readonly Undo[]): Promise<void> {
    for (const undo of undos.toReversed()) {
      await carryOut(undo);
      this.forget([undo]);
    }
  }

  forget(undos: readonly Undo[]): void {
    this.#change(this.due.filter((one) => !undos.includes(one)));
  }

  /** Undoes everything, except that the drill's own cluster keeps running. @returns why each remaining fault could not be undone */
  async undoAll(): Promise<string[]> {
    const due = this.due.filter(({ kind }) => kind !== 'end');
    const failures = await carryOutAll(due);
    this.forget(due.filter((undo) => !failures.has(undo)));
    return [...failures.values()];
  }

  /** @param leftToGuard what the guard still has to undo; empty when all is done */
  close(leftToGuard: readonly Undo[] = []): void {
    this.#change(leftToGuard);
    this.#guard.stdin!.end();
  }

  #change(undos: readonly Undo[]): void {
    this.due = undos;
    this.#guard.stdin!.write(`${JSON.stringify(undos)}\n`);
  }
}
