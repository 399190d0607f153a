/** Stores the progress of a copy in files, so that the copy can resume after any kind of interruption. */
import { existsSync, mkdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { replaceFile } from '@app/files';
import type { Checkpoints, TablePart } from '@app/migration';

const STATE_FILE = 'copy.json';

export class CheckpointFiles implements Checkpoints {
  /** @param directory specific to one source and one target */
  constructor(private readonly directory: string) {
    mkdirSync(directory, { recursive: true });
  }

  load(part: TablePart): Uint8Array | null {
    return this.#read(nameOf(part));
  }

  save(part: TablePart, bytes: Uint8Array): void {
    this.#write(nameOf(part), bytes);
  }

  /** Returns the start of the last complete round, in ms since 1970, or null if there has been none. */
  copiedUpToMs(): number | null {
    const bytes = this.#read(STATE_FILE);
    return bytes === null ? null : (JSON.parse(bytes.toString()) as { coveredMs: number | null }).coveredMs;
  }

  saveCopiedUpTo(coveredMs: number): void {
    this.#write(STATE_FILE, JSON.stringify({ coveredMs }));
  }

  #read(name: string): Buffer | null {
    const file = path.join(this.directory, name);
    return existsSync(file) ? readFileSync(file) : null;
  }

  #write(name: string, content: string | Uint8Array): void {
    replaceFile(path.join(this.directory, name), content, 0o666);
  }
}

const nameOf = ({ table, part, parts }: TablePart): string => `${table}-${part}-of-${parts}`;
