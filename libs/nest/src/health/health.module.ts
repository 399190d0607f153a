import { Module } from '@nestjs/common';
import { HealthController } from './health.controller.js';

/** Serves `/health/live`, `/health/ready` and `/health/region` in an existing application. `GatewayModule` includes it. */
@Module({ controllers: [HealthController] })
export class HealthModule {}
