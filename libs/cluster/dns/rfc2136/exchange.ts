/** Sends one DNS message over TCP, which needs neither retransmission nor a fallback for long responses. */
import { connect } from 'node:net';
import type { Address } from '@app/environment';
import { sized } from './dns-message.js';

/** @throws Error if there is no complete response within `timeoutMs` */
export async function exchange({ host, port }: Address, request: Buffer, timeoutMs: number): Promise<Buffer> {
  const signal = AbortSignal.timeout(timeoutMs);
  const socket = connect({ host, port, signal });
  socket.write(sized(request));
  let received = Buffer.alloc(0);
  try {
    for await (const chunk of socket as AsyncIterable<Buffer>) {
      received = Buffer.concat([received, chunk]);
      const end = received.length < 2 ? Infinity : 2 + received.readUInt16BE(0);
      if (received.length >= end) return received.subarray(2, end);
    }
  } catch (error) {
    const { message, code } = error as NodeJS.ErrnoException;
    throw new Error(signal.aborted ? `no response within ${timeoutMs / 1_000} s` : message || code, { cause: error });
  }
  throw new Error('the server closed the connection');
}
