import { Readable } from 'node:stream';
import { Body, Get, Param, Post, StreamableFile } from '@nestjs/common';
import { concatMap, map, type Observable } from 'rxjs';
import { BUILT_IN_LIST_TABLES } from '@app/contracts';
import { erasureView } from '@app/privacy';
import { ServesRows } from '../access/route-access.js';
import { ProtocolController } from '../http/protocol-controller.js';
import { UserPath } from '../http/schemas.js';
import { ANSWER_HEADERS } from '../openapi/documented-headers.js';
import { Context } from '../request/context.decorator.js';
import { Operation } from '../request/operation.js';
import type { RequestContext } from '../request/request-context.js';
import { SchemaPipe } from '../request/schema.pipe.js';
import { EraseBody, Erasure, UserExport } from './privacy-views.js';
import { UserData } from './user-data.js';

const DEADLINE_MS = 30_000;
const BUFFERED_MAX_LENGTH = 4 * 1024 * 1024;
/** Each request makes at least this many calls to the store. */
const weight = () => 5;

@ProtocolController('v1/users/:userId')
@ServesRows((row) => BUILT_IN_LIST_TABLES.map((table) => ({ table, row })))
export class PrivacyController {
  constructor(private readonly users: UserData) {}

  @Get('export')
  @Operation({
    summary: 'Returns everything that is stored about the user',
    description: 'Reads at QUORUM, or at ALL if the request asks for it. Lists are in their stored order.',
    output: UserExport,
    refusals: [409],
    deadlineMs: DEADLINE_MS,
    weight,
  })
  exportUser(
    @Param(new SchemaPipe(UserPath)) { userId }: UserPath,
    @Context() context: RequestContext,
  ): Observable<StreamableFile> {
    const level = context.scope.terms.levels.level === 'ALL' ? 'ALL' : 'QUORUM';
    return this.users.export(userId, context, level).pipe(concatMap(responseOf));
  }

  @Post('erase')
  @Operation({
    summary: 'Erases everything that is stored about the user',
    description: 'This cannot be undone, even from a backup. Repeat the request until it succeeds. The id can be used again.',
    output: Erasure,
    success: { headers: ANSWER_HEADERS },
    refusals: [409],
    deadlineMs: DEADLINE_MS,
    destructive: true,
    weight,
  })
  eraseUser(
    @Param(new SchemaPipe(UserPath)) { userId }: UserPath,
    @Body(new SchemaPipe(EraseBody)) _: EraseBody,
    @Context() context: RequestContext,
  ): Observable<Erasure> {
    return this.users.erase(userId, context).pipe(map(erasureView));
  }
}

/**
 * Reads the start of an export before responding, so that a failure usually has an error status. If the rest of a larger export
 * fails, the connection is reset, and the client sees an incomplete response.
 */
async function responseOf(pieces: AsyncGenerator<string>): Promise<StreamableFile> {
  const type = 'application/json; charset=utf-8';
  let start = '';
  while (start.length < BUFFERED_MAX_LENGTH) {
    const piece = await pieces.next();
    if (piece.done === true) return new StreamableFile(Buffer.from(start), { type });
    start += piece.value;
  }
  const whole = async function* (): AsyncGenerator<string> {
    yield start;
    yield* pieces;
  };
  return new StreamableFile(Readable.from(whole(), { objectMode: false }), { type });
}
