/** Detects invalid requests that Node accepts: a missing `Host` header, or an unsupported `Expect` header. */
import type { IncomingMessage } from 'node:http';
import { BadRequestException, HttpException } from '@nestjs/common';

/** Returns null if the request is valid. */
export function faultOf({ httpVersion, headers: { host, expect } }: IncomingMessage): HttpException | null {
  if (host === undefined && httpVersion === '1.1') return new BadRequestException('an HTTP/1.1 request must have a Host header');
  if (expect !== undefined && expect.toLowerCase() !== '100-continue') {
    return new HttpException('the only supported Expect header is 100-continue', 417);
  }
  return null;
}
