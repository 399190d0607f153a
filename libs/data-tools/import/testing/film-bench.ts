/** Runs the catalog's jobs and the import of a person's list on an in-memory store, with the options of the command line. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { type Film, readCatalog } from '@app/films';
import { type ListStore, readList } from '@app/list-store';
import { MemoryListStore } from '@app/list-store/testing';
import { callContext } from '@app/migration-control';
import { plainOutput } from '@app/terminal';
import { SimClock } from '@app/time';
import { lastValueFrom } from 'rxjs';
import { onTestFinished } from 'vitest';
import { catalogImportSyntax } from '../../../../apps/cli/src/commands/catalog.js';
import { type CatalogPorts, type CatalogSummary, exportCatalog, importCatalog } from '../catalog/catalog-jobs.js';
import { importPersonal, type PersonalSummary } from '../personal/import-personal.js';
import { itemText, sourceOptions } from './imported.js';

/** Create it inside a test, which then removes its files. */
export class FilmBench {
  readonly clock = new SimClock();
  readonly store: ListStore = new MemoryListStore(this.clock);
  /** The lines that the last job printed. */
  said: string[] = [];
  ports: CatalogPorts = {
    target: this.store,
    clock: this.clock,
    output: plainOutput((line) => this.said.push(this.#short(line))),
    signal: new AbortController().signal,
  };
  readonly #directory = mkdtempSync(path.join(tmpdir(), 'triptych-films-'));

  constructor() {
    this.clock.advance(Math.max(Date.parse('2025-06-01') - this.clock.wallMs(), 0));
    onTestFinished(() => rmSync(this.#directory, { recursive: true }));
  }

  /** Writes a file that messages call FILE, and returns its path. */
  file(content: string | Buffer | object): string {
    const file = this.pathOf('FILE');
    writeFileSync(file, typeof content === 'string' || Buffer.isBuffer(content) ? content : JSON.stringify(content, null, 1));
    return file;
  }

  pathOf(name: string): string {
    return path.join(this.#directory, name);
  }

  /** @param options command-line options, separated by spaces; a word may be in single quotes */
  importCatalog(content: string | Buffer | object, options = ''): Promise<CatalogSummary> {
    const given = catalogImportSyntax()
      .exitOverride()
      .parse(['file', ...Array.from(options.matchAll(/'(.*?)'|\S+/gs), ([word, inQuotes]) => inQuotes ?? word)], { from: 'user' })
      .opts();
    return this.#run(() => importCatalog(this.file(content), given, this.ports));
  }

  /** Imports a list for the user `ann`, unless the options name another. */
  importList(content: string | Buffer | object, options = ''): Promise<PersonalSummary> {
    return this.#run(() => importPersonal(this.file(content), { user: 'ann', ...sourceOptions(options) }, this.ports));
  }

  async exported(format: 'csv' | 'json'): Promise<string> {
    await exportCatalog({ file: this.pathOf('export'), format }, this.ports);
    return readFileSync(this.pathOf('export'), 'utf8');
  }

  films(): Promise<Film[]> {
    return lastValueFrom(readCatalog(this.store, () => callContext(this.clock)));
  }

  async ids(): Promise<string[]> {
    return (await this.films()).map(({ id }) => id);
  }

  /** Returns one `film date value` string for each film of a list. */
  async list(table = 'favorites', row = 'ann'): Promise<string[]> {
    return (await lastValueFrom(readList(this.store, { table, row }, () => callContext(this.clock)))).map(itemText);
  }

  #short(text: string): string {
    return text.replaceAll(this.#directory + path.sep, '');
  }

  async #run<T>(job: () => Promise<T>): Promise<T> {
    this.said = [];
    try {
      return await job();
    } catch (error) {
      if (error instanceof Error) error.message = this.#short(error.message);
      throw error;
    }
  }
}
