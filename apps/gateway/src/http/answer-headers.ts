/**
 * Sets the session and consistency headers for a response that is based on one row. Also counts the achieved level for the
 * metrics.
 */
import type { FastifyReply } from 'fastify';
import type { RowKey } from '@app/contracts';
import type { RowReply } from '@app/list-store';
import type { GatewayPorts } from '../gateway-ports.js';
import { consistencyAchieved, servedBy } from './consistency-header.js';
import type { Call } from './request-context.js';
import { sessionAfter, setSessionToken } from './session-token-header.js';

export function setAnswerHeaders(
  reply: FastifyReply,
  { achieved, seen }: RowReply,
  row: RowKey,
  { context, session }: Call,
  ports: GatewayPorts,
): void {
  ports.levels?.count(achieved);
  setSessionToken(reply, sessionAfter(session, row, seen), context, ports.secrets);
  void reply.header('served-by', servedBy(ports, achieved)).header('consistency-achieved', consistencyAchieved(achieved));
}
