import type { InjectableFaults } from '@app/admin-api';
import { FullableDisk, type LmdbEngineOptions } from '@app/store/adapters';
import { SkewedClock, systemClock } from '@app/time';
import { LinkFaults } from '@app/wire';
import { Inject, Injectable } from '@nestjs/common';
import { STORE_NODE_OPTIONS, type StoreNodeOptions } from '../store-node-options.js';

/** The links, clock and disk into which the admin port injects faults. */
@Injectable()
export class NodeFaults {
  /** Null unless TRIPTYCH_FAULTS is on. `disk` is set when the storage is opened. */
  readonly injectable: (InjectableFaults & { readonly clock: SkewedClock; disk?: FullableDisk }) | null;

  constructor(@Inject(STORE_NODE_OPTIONS) { configuration }: StoreNodeOptions) {
    this.injectable = configuration.faults ? { links: new LinkFaults(), clock: new SkewedClock(systemClock) } : null;
  }

  readonly wrapDisk: LmdbEngineOptions['wrapDisk'] = (disk) =>
    this.injectable === null ? disk : (this.injectable.disk = new FullableDisk(disk));
}
