import { Module } from '@nestjs/common';
import { BackupModule } from '../backup/backup.module.js';
import { HealthModule } from '../health/health.module.js';
import { NodeModule } from '../node/node.module.js';
import { AdminPort } from './admin-port.js';
import { MetricsPort } from './metrics-port.js';
import { RuntimeSettings } from './runtime-settings.js';

/** The two HTTP ports for operators. Both stay open while the node drains. */
@Module({ imports: [NodeModule, HealthModule, BackupModule], providers: [MetricsPort, AdminPort, RuntimeSettings] })
export class AdminModule {}
