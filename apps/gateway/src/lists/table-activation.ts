/**
 * Reads an unused row at startup, until the store has the tables of declared lists. The built-in engine activates them on their
 * first use, and needs every store node for that. Waiting for the first user would risk that a zone is down by then.
 */
import { Inject, Injectable, type OnApplicationBootstrap, type OnModuleDestroy } from '@nestjs/common';
import { defer, retry, type Subscription } from 'rxjs';
import { pause } from '@app/circuit';
import { DECLARED_LIST_TABLES, serviceContext } from '@app/contracts';
import type { Clock } from '@app/time';
import { StoreConnection } from '../store/store-connection.js';
import { CLOCK, LOG, type Log } from '../tokens.js';

const UNUSED_ROW = { table: DECLARED_LIST_TABLES.set, row: 'activation' };
const TIMEOUT_MS = 2_000;
const RETRY_MS = 500;
const WARN_AFTER_FAILURES = 20;

@Injectable()
export class TableActivation implements OnApplicationBootstrap, OnModuleDestroy {
  #reading: Subscription | undefined;

  constructor(
    @Inject(StoreConnection) private readonly connection: StoreConnection,
    @Inject(CLOCK) private readonly clock: Clock,
    @Inject(LOG) private readonly log: Log,
  ) {}

  onApplicationBootstrap(): void {
    const { connection, clock, log } = this;
    const delay = (err: unknown, failures: number) => {
      if (failures === WARN_AFTER_FAILURES) log.warn({ err }, 'declared lists are not available yet; still trying');
      return pause(clock, RETRY_MS);
    };
    this.#reading = defer(() =>
      connection.store.list({ ...UNUSED_ROW, limit: 1, level: 'ONE' }, serviceContext('lists', clock.monotonicMs() + TIMEOUT_MS)),
    )
      .pipe(retry({ delay }))
      .subscribe();
  }

  onModuleDestroy(): void {
    this.#reading?.unsubscribe();
  }
}
