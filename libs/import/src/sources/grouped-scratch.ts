/**
 * Partitions lines into groups on disk, so that a file of any size can be sorted with little memory. The groups share one
 * unlinked temporary file, so the operating system frees the space even if the process crashes.
 */
import { closeSync, mkdtempSync, openSync, readSync, rmSync, writeSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import type { FilmRecord } from './film-record.js';
import { SourceError } from './source-error.js';

const BLOCK_CHARACTERS = 1 << 15;
/** Limits a group to 64 MiB, because it is read into memory. A typical group has 2 MiB. */
const GROUP_MAX_BLOCKS = 2_048;

interface Group {
  lines: string[];
  characters: number;
  readonly blocks: { readonly at: number; readonly bytes: number }[];
}

export class GroupedScratch {
  readonly #file: number;
  readonly #groups: readonly Group[];
  #sizeBytes = 0;

  constructor(groupCount: number) {
    const directory = mkdtempSync(path.join(tmpdir(), 'triptych-'));
    this.#file = openSync(path.join(directory, 'lists'), 'wx+', 0o600);
    rmSync(directory, { recursive: true });
    this.#groups = Array.from({ length: groupCount }, () => ({ lines: [], characters: 0, blocks: [] }));
  }

  get groupCount(): number {
    return this.#groups.length;
  }

  /**
   * @param line must not contain a line break
   * @throws SourceError if the disk or the group is full
   */
  add(groupIndex: number, line: string): void {
    const group = this.#groups[groupIndex]!;
    if (group.blocks.length === GROUP_MAX_BLOCKS) {
      throw new SourceError(
        'a few users have more than 64 MiB of rows: remove repeated rows, or unpack the file if it is gzipped',
      );
    }
    group.lines.push(line);
    group.characters += line.length + 1;
    if (group.characters >= BLOCK_CHARACTERS) this.#write(group);
  }

  /** Returns a group's lines in the order in which they were added. */
  lines(groupIndex: number): string[] {
    const { blocks, lines } = this.#groups[groupIndex]!;
    const written = blocks.flatMap(({ at, bytes }) => {
      const block = Buffer.allocUnsafe(bytes);
      for (let read = 0; read < bytes;) read += readSync(this.#file, block, read, bytes - read, at + read);
      return block.toString().split('\n');
    });
    return written.concat(lines);
  }

  close(): void {
    closeSync(this.#file);
  }

  #write(group: Group): void {
    const block = Buffer.from(group.lines.join('\n'));
    try {
      for (let written = 0; written < block.length;)
        written += writeSync(this.#file, block, written, block.length - written, this.#sizeBytes + written);
    } catch (error) {
      throw new SourceError(
        `${tmpdir()} cannot hold the temporary file for sorting: ${(error as Error).message}. Choose another directory with TMPDIR`,
      );
    }
    group.blocks.push({ at: this.#sizeBytes, bytes: block.length });
    this.#sizeBytes += block.length;
    [group.lines, group.characters] = [[], 0];
  }
}

/** The encoding is unambiguous because ids and JSON strings contain no tabs or line breaks. */
export const encodeRecord = ({ user, film, atMs, order, value, line }: FilmRecord): string =>
  `${user}\t${film}\t${atMs ?? ''}\t${order ?? ''}\t${line}\t${value === null ? '' : JSON.stringify(value)}`;

export function decodeRecord(text: string): FilmRecord {
  const [user = '', film = '', atMs = '', order = '', line = '', value = ''] = text.split('\t');
  return {
    user,
    film,
    atMs: numberIn(atMs),
    order: numberIn(order),
    line: Number(line),
    value: value === '' ? null : JSON.parse(value),
  };
}

const numberIn = (text: string): number | null => (text === '' ? null : Number(text));
