import { Module } from '@nestjs/common';
import { NodeModule } from '../node/node.module.js';
import { BackupProcess } from './backup-process.js';
import { BackupScheduler } from './backup-scheduler.js';
import { RestoreGate } from './restore-gate.js';
import { SharedHistories } from './shared-histories.js';

/** Scheduled backups, and restores into the running cluster. Both are inactive if the node has no agent. */
@Module({
  imports: [NodeModule],
  providers: [BackupProcess, BackupScheduler, RestoreGate, SharedHistories],
  exports: [BackupProcess, BackupScheduler, SharedHistories],
})
export class BackupModule {}
