/** Blocks a cutover that would lose the declared lists. See cutover-mark.ts in the migration library. */
import { Inject, Injectable, type OnModuleInit } from '@nestjs/common';
import { isUnmarkedCutover } from '@app/migration';
import { LiveSettings } from '@app/settings';
import { StoreConnection } from '../store/store-connection.js';
import { LOG, type Log } from '../tokens.js';

const WARNING =
  'blocked a cutover by a release of triptych migrate that does not copy declared lists; repeat it with the release of this gateway';

@Injectable()
export class CutoverCheck implements OnModuleInit {
  constructor(
    @Inject(StoreConnection) private readonly connection: StoreConnection,
    @Inject(LiveSettings) private readonly settings: LiveSettings,
    @Inject(LOG) private readonly log: Log,
  ) {}

  onModuleInit(): void {
    const { connection, settings, log } = this;
    if (connection.migration === undefined) return;
    connection.migration.blockStepsWhile(() => isUnmarkedCutover(settings.changes));
    settings.versions$.subscribe((settingsVersion) => {
      if (isUnmarkedCutover(settings.changes)) log.warn({ settingsVersion }, WARNING);
    });
  }
}
