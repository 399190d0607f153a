/**
 * Rejects HTML responses. A proxy, a login page or a storage console often sends HTML with status 200, which the SDK treats as
 * success.
 */
import type { IncomingMessage } from 'node:http';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import type { S3Client } from '@aws-sdk/client-s3';
import { notS3 } from './bucket-failure.js';

interface RawResponse {
  readonly statusCode: number;
  readonly headers: Readonly<Record<string, string | undefined>>;
  body: IncomingMessage | Readable;
}

const INSPECTED_BYTES = 4_096;
const HTML = /^\s*(<\?xml[^>]*>\s*)?<(!doctype html|html[\s>])/i;

/**
 * Fails a request if the response is a web page. Reads each body in full, so that a connection lost mid-body also fails the
 * request.
 */
export function rejectWebPages(client: S3Client): void {
  client.middlewareStack.add(
    (next) => async (request) => {
      const result = await next(request);
      const response = result.response as RawResponse;
      const bytes = await buffer(response.body);
      response.body = Readable.from([bytes], { objectMode: false });
      const start = bytes.toString('utf8', 0, INSPECTED_BYTES);
      if (!isWebPage(response, start)) return result;
      const { statusCode: status } = response;
      const title = /<title>([^<]{1,100})/i.exec(start)?.[1]?.trim();
      const page = `HTTP ${status} with an HTML page${title ? ` (${JSON.stringify(title)})` : ''}`;
      // The 404 of a web server does not mean that an object is missing.
      throw notS3(page, status === 404 ? {} : { status });
    },
    { step: 'deserialize', priority: 'low', name: 'rejectWebPages' },
  );
}

/** The content type alone is not enough, because some S3 servers declare every response as text/html. */
function isWebPage({ headers }: RawResponse, start: string): boolean {
  const isDeclared = headers['content-type']?.startsWith('text/html') === true && headers['etag'] === undefined;
  return HTML.test(start) || (isDeclared && start.trim() !== '' && !/^\s*<(\?xml|[A-Z][a-z])/.test(start));
}
