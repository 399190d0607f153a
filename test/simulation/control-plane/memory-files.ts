import type { AgentFiles } from '@app/cluster-agent';

/** The files of one machine. Every write is durable at once, as it is with `replaceFile`. */
export class MemoryFiles implements AgentFiles {
  readonly #files = new Map<string, string>();

  /** @param onRemove is called with each directory that is deleted */
  constructor(private readonly onRemove: (directory: string) => void = () => {}) {}

  read(file: string): string | null {
    return this.#files.get(file) ?? null;
  }

  replace(file: string, text: string): void {
    this.#files.set(file, text);
  }

  async replaceInBackground(file: string, text: string): Promise<void> {
    this.replace(file, text);
  }

  createDirectory(): void {}

  list(directory: string): string[] {
    return [...new Set(this.#below(directory).map((file) => file.slice(directory.length + 1).split('/')[0]!))];
  }

  remove(directory: string): void {
    for (const file of this.#below(directory)) this.#files.delete(file);
    this.onRemove(directory);
  }

  #below(directory: string): string[] {
    return [...this.#files.keys()].filter((file) => file.startsWith(`${directory}/`));
  }
}
