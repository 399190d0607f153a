import { Module } from '@nestjs/common';
import { GatewayModule } from './gateway.module.js';

/** The shipped gateway. A team's gateway is the same module with more imports. */
@Module({ imports: [GatewayModule.forRoot()] })
export class AppModule {}
