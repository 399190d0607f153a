/** The state that all parts of the benchmark share: parameters, paths, and a cluster that starts on first use. */
import type { BenchSize } from './bench-size.js';
import { fillShort, type Filled, startTriptych, type TriptychServer } from './targets.js';

export class Bench {
  #triptych: Promise<{ server: TriptychServer; filled: Filled }> | null = null;

  /**
   * @param root the repository
   * @param programs the directory of the built programs
   * @param directory the data directory of this run
   */
  constructor(
    readonly size: BenchSize,
    readonly root: string,
    readonly programs: string,
    readonly directory: string,
    readonly log: (line: string) => void,
  ) {}

  triptych(): Promise<{ server: TriptychServer; filled: Filled }> {
    this.#triptych ??= this.#start();
    return this.#triptych;
  }

  async #start(): Promise<{ server: TriptychServer; filled: Filled }> {
    const { programs, directory, size } = this;
    this.log(`starting a cluster of 3 zones with ${size.nodesPerZone} store nodes each, and filling ${size.users} lists`);
    const server = await startTriptych({ programs, directory, name: 'Triptych', nodesPerZone: size.nodesPerZone });
    try {
      return { server, filled: await fillShort(server, size.users) };
    } catch (error) {
      await server.stop();
      throw error;
    }
  }

  async release(): Promise<void> {
    const started = await this.#triptych?.catch(() => null);
    this.#triptych = null;
    await started?.server.stop();
  }
}
