import { Module } from '@nestjs/common';
import { NodeModule } from '../node/node.module.js';
import { MembershipService } from './membership.service.js';

@Module({ imports: [NodeModule], providers: [MembershipService], exports: [MembershipService] })
export class MembershipModule {}
