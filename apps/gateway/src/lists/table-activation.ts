/**
 * Activates the tables of declared lists at startup, by reading an unused row until the read succeeds. The built-in engine
 * activates these tables on first use, which requires every store node to be up. By the first user request, a zone might be down.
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
      if (failures === WARN_AFTER_FAILURES) log.warn({ err }, 'declared lists are not available yet; will retry');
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
