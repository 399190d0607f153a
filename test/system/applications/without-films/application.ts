/** A gateway with one declared list, built from the platform's modules alone. */
import 'reflect-metadata';
import { Module } from '@nestjs/common';
import { GatewayModule } from '@app/nest/gateway.module';
import { ListsModule } from '@app/nest/lists/lists.module';
import { PrivacyModule } from '@app/nest/privacy/privacy.module';
import { runGateway } from '@app/nest/process/run-gateway';
import { disableFastApiCalls } from '@app/runtime';
import { defineList } from '@app/services';

@Module({ imports: [GatewayModule.forRoot({}), PrivacyModule, ListsModule.forFeature(defineList('wishes', { kind: 'set' }))] })
class ShopModule {}

disableFastApiCalls();
await runGateway(ShopModule);
