import { Module } from '@nestjs/common';
import { GatewayModule } from './gateway.module.js';

/** The root module of the built-in gateway. A custom gateway has the same module with additional imports. */
@Module({ imports: [GatewayModule.forRoot()] })
export class AppModule {}
