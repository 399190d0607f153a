import {
  type AddAllRequest,
  type CommitAllRequest,
  type CommitAllReply,
  type CountReply,
  type CountRequest,
  PATTERNS,
  type PrepareAllReply,
  type RingReply,
  type ScanReply,
  type ScanRequest,
  type WatchEvent,
  type WatchRequest,
} from '@app/contracts';
import { WireContext, WireExceptionFilter } from '@app/wire/nest';
import { Controller, Injectable, type PipeTransform, UseFilters, UseGuards } from '@nestjs/common';
import { Ctx, MessagePattern, Payload } from '@nestjs/microservices';
import { type Observable, of } from 'rxjs';
import type { NodeRestoreState } from '../core/backup/restore-messages.js';
import { StoreNode } from '../node/store-node.js';
import { ofKnownTable } from '../server/requested-table.js';
import { RoleGuard } from './role.guard.js';

/** Rejects a request with STORE_TABLE_UNKNOWN if this node lacks its table. */
@Injectable()
class KnownTablePipe implements PipeTransform {
  constructor(private readonly node: StoreNode) {}

  transform(request: unknown): unknown {
    return ofKnownTable(this.node, request);
  }
}

/**
 * Handles the client messages that are not on the hot path (see ../server/node-messages.ts). The node validates requests.
 * `prepareAll`, `commitAll`, `count` and `watch` arrive here only with `StoreModule.forNode`, whose server has no direct handlers.
 */
@Controller()
@UseGuards(RoleGuard)
@UseFilters(WireExceptionFilter)
export class StoreController {
  constructor(private readonly node: StoreNode) {}

  @MessagePattern(PATTERNS.prepareAll)
  prepareAll(@Payload(KnownTablePipe) request: AddAllRequest, @Ctx() wire: WireContext): Observable<PrepareAllReply> {
    return this.node.prepareAll(request, wire.call);
  }

  @MessagePattern(PATTERNS.commitAll)
  commitAll(@Payload(KnownTablePipe) request: CommitAllRequest, @Ctx() wire: WireContext): Observable<CommitAllReply> {
    return this.node.commitAll(request, wire.call);
  }

  @MessagePattern(PATTERNS.count)
  count(@Payload(KnownTablePipe) request: CountRequest): Observable<CountReply> {
    return of(this.node.count(request));
  }

  @MessagePattern(PATTERNS.scan)
  scan(@Payload(KnownTablePipe) request: ScanRequest): Observable<ScanReply> {
    return of(this.node.scan(request));
  }

  @MessagePattern(PATTERNS.watch)
  watch(@Payload(KnownTablePipe) request: WatchRequest, @Ctx() wire: WireContext): Observable<WatchEvent> {
    return this.node.watch(request, wire.call, wire.demand);
  }

  @MessagePattern(PATTERNS.restore)
  restore(@Payload() request: unknown): Observable<NodeRestoreState | null> {
    return this.node.restore(request);
  }

  @MessagePattern(PATTERNS.ring)
  ring(): Observable<RingReply> {
    return of(this.node.ring());
  }
}
