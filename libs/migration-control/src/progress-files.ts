/** What is known of each part of a copy, in files, so that a copy goes on after it was ended in any way. */
import { mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import type { CopyPorts, TablePart } from '@app/migration';

export interface CopyState {
  /** What was acknowledged before this time is in the other store, ms since 1970; null: not everything has been copied yet. */
  readonly coveredMs: number | null;
}

const STATE = 'copy.json';

/** @param directory one for each direction */
export class ProgressFiles {
  constructor(private readonly directory: string) {
    mkdirSync(directory, { recursive: true });
  }

  readonly parts: CopyPorts['progress'] = {
    load: (part) => this.#read(nameOf(part)),
    save: (part, bytes) => this.#write(nameOf(part), bytes),
  };

  state(): CopyState {
    const bytes = this.#read(STATE);
    return bytes === null ? { coveredMs: null } : (JSON.parse(bytes.toString()) as CopyState);
  }

  saveState(state: CopyState): void {
    this.#write(STATE, Buffer.from(JSON.stringify(state)));
  }

  #read(name: string): Buffer | null {
    try {
      return readFileSync(path.join(this.directory, name));
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ENOENT') return null;
      throw error;
    }
  }

  #write(name: string, bytes: Uint8Array): void {
    const file = path.join(this.directory, name);
    writeFileSync(`${file}.next`, bytes);
    renameSync(`${file}.next`, file);
  }
}

const nameOf = ({ table, part, parts }: TablePart): string => `${table}-${part}-of-${parts}`;
