import { Module } from '@nestjs/common';
import { GatewayModule } from '@triptych-queue/triptych/nest';
import { bookLists } from './lists.js';

@Module({ imports: [GatewayModule.forRoot({ films: false }), bookLists] })
export class AppModule {}
