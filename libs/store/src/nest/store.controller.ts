import {
  type AddAllRequest,
  type CommitAllReply,
  type CommitAllRequest,
  type CountReply,
  type CountRequest,
  type GetReply,
  type GetRequest,
  type IndexReply,
  type IndexRequest,
  type JournalPartReply,
  type JournalRequest,
  type OwnersReply,
  type OwnersRequest,
  PATTERNS,
  type PrepareAllReply,
  type PrepareBatchReply,
  type PrepareBatchRequest,
  type RingReply,
  type ScanReply,
  type ScanRequest,
  type WaitReply,
  type WaitRequest,
  type WatchEvent,
  type WatchRequest,
} from '@app/contracts';
import { WireContext, WireExceptionFilter } from '@app/wire/nest';
import { Controller, UseFilters, UseGuards } from '@nestjs/common';
import { Ctx, MessagePattern, Payload } from '@nestjs/microservices';
import type { Observable } from 'rxjs';
import type { NodeRestoreState } from '../core/backup/restore-messages.js';
import { NodeMessages } from '../server/node-messages.js';
import { RoleGuard } from './role.guard.js';

/** Handles every message except the HOT_MESSAGES. `NodeMessages` applies the caller's quota, and the node validates requests. */
@Controller()
@UseGuards(RoleGuard)
@UseFilters(WireExceptionFilter)
export class StoreController {
  constructor(private readonly messages: NodeMessages) {}

  @MessagePattern(PATTERNS.get)
  get(@Payload() request: GetRequest, @Ctx() { call, peer }: WireContext): Observable<GetReply> {
    return this.messages.get(request, call, peer);
  }

  @MessagePattern(PATTERNS.watch)
  watch(@Payload() request: WatchRequest, @Ctx() { call, peer, demand }: WireContext): Observable<WatchEvent> {
    return this.messages.watch(request, call, peer, demand);
  }

  @MessagePattern(PATTERNS.count)
  count(@Payload() request: CountRequest, @Ctx() { call, peer }: WireContext): Observable<CountReply> {
    return this.messages.count(request, call, peer);
  }

  @MessagePattern(PATTERNS.journal)
  journal(@Payload() request: JournalRequest, @Ctx() { call, peer }: WireContext): Observable<JournalPartReply[]> {
    return this.messages.journal(request, call, peer);
  }

  @MessagePattern(PATTERNS.activateOverflow)
  activateOverflow(@Payload() request: unknown, @Ctx() { call, peer }: WireContext): Observable<object> {
    return this.messages.activateOverflow(request, call, peer);
  }

  @MessagePattern(PATTERNS.declareIndex)
  declareIndex(@Payload() request: IndexRequest, @Ctx() { call, peer }: WireContext): Observable<IndexReply> {
    return this.messages.declareIndex(request, call, peer);
  }

  @MessagePattern(PATTERNS.owners)
  owners(@Payload() request: OwnersRequest, @Ctx() { call, peer }: WireContext): Observable<OwnersReply> {
    return this.messages.owners(request, call, peer);
  }

  @MessagePattern(PATTERNS.prepareBatch)
  prepareBatch(@Payload() request: PrepareBatchRequest, @Ctx() { call, peer }: WireContext): Observable<PrepareBatchReply> {
    return this.messages.prepareBatch(request, call, peer);
  }

  @MessagePattern(PATTERNS.prepareAll)
  prepareAll(@Payload() request: AddAllRequest, @Ctx() { call, peer }: WireContext): Observable<PrepareAllReply> {
    return this.messages.prepareAll(request, call, peer);
  }

  @MessagePattern(PATTERNS.commitAll)
  commitAll(@Payload() request: CommitAllRequest, @Ctx() { call, peer }: WireContext): Observable<CommitAllReply> {
    return this.messages.commitAll(request, call, peer);
  }

  @MessagePattern(PATTERNS.ring)
  ring(): Observable<RingReply> {
    return this.messages.ring();
  }

  @MessagePattern(PATTERNS.wait)
  wait(@Payload() request: WaitRequest, @Ctx() { call, peer }: WireContext): Observable<WaitReply> {
    return this.messages.wait(request, call, peer);
  }

  @MessagePattern(PATTERNS.scan)
  scan(@Payload() request: ScanRequest): Observable<ScanReply> {
    return this.messages.scan(request);
  }

  @MessagePattern(PATTERNS.restore)
  restore(@Payload() request: unknown): Observable<NodeRestoreState | null> {
    return this.messages.restore(request);
  }

  @MessagePattern(PATTERNS.backup)
  backup(@Payload() request: unknown): Observable<unknown> {
    return this.messages.backup(request);
  }

  @MessagePattern(PATTERNS.region)
  region(@Payload() request: unknown, @Ctx() { call, peer }: WireContext): Observable<unknown> {
    return this.messages.region(request, call, peer);
  }
}
