/** Runs the production storage engine in virtual time, on an in-memory table and a simulated disk. */
import { zstdCompressor } from '../adapters/zstd-compressor.js';
import { openLogEngine, type EngineSettings, type OpenedEngine } from '../node/storage/log-engine.js';
import type { DirectoryOwner } from '../node/storage/data-directory.js';
import { MemoryTables } from './memory-table.js';
import type { SimDisk } from './sim-disk.js';

export interface MemoryEngineOptions extends DirectoryOwner {
  readonly disk: SimDisk;
  readonly settings?: Partial<EngineSettings>;
}

export interface OpenedMemoryEngine extends OpenedEngine {
  /** Exposed so that tests can damage records. */
  readonly tables: MemoryTables;
}

/** Opens the engine as a new process on the disk's machine. If that process crashes, its pending callbacks never run. */
export function openMemoryEngine({ disk, clusterId, nodeId, settings }: MemoryEngineOptions): OpenedMemoryEngine {
  const mount = disk.mount();
  const tables = new MemoryTables(mount, disk.cache);
  try {
    const atIterationEnd = (task: () => void) => void disk.clock.after(0, task);
    return {
      ...openLogEngine({
        disk: mount,
        tables,
        compressor: zstdCompressor,
        clock: disk.clock,
        clusterId,
        nodeId,
        atIterationEnd,
        settings,
      }),
      tables,
    };
  } catch (error) {
    mount.close();
    throw error;
  }
}
