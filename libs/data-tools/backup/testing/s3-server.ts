/** An in-memory server on 127.0.0.1 that implements the part of S3 that backups use, with fault injection. */
import { createHash, randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type IncomingHttpHeaders, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { devNull } from 'node:os';
import { buffer } from 'node:stream/consumers';

export interface CannedResponse {
  readonly status: number;
  readonly body?: string;
  readonly headers?: Readonly<Record<string, string>>;
}

/**
 * `throttle` responds with 503 SlowDown, `refuse` responds with 403, and `stall` never responds. A canned response is sent
 * without executing the request. With the other faults, the request takes effect: `lose` closes the connection before the
 * response, `break` closes it halfway through the response, and `trail-off` stops sending halfway through.
 */
export type Fault = 'throttle' | 'refuse' | 'stall' | 'break' | 'lose' | 'trail-off' | CannedResponse;

/** @param more additional XML elements */
export const s3Error = (
  status: number,
  code: string,
  message: string = `${code} of a test`,
  more: string = '',
): CannedResponse => ({
  status,
  body: `<?xml version="1.0"?><Error><Code>${code}</Code><Message>${message}</Message>${more}</Error>`,
});

/** Keeps the SDK from using this host's credentials, its metadata service, or AWS. */
export const isolatedAwsEnvironment = (endpoint: string): Record<string, string> => ({
  ...Object.fromEntries(Object.keys(process.env).flatMap((name) => (name.startsWith('AWS_') ? [[name, '']] : []))),
  AWS_ENDPOINT_URL: endpoint,
  AWS_EC2_METADATA_DISABLED: 'true',
  AWS_CONFIG_FILE: devNull,
  AWS_SHARED_CREDENTIALS_FILE: devNull,
});

interface StoredObject {
  readonly bytes: Buffer;
  /** The x-amz-meta-* headers. */
  readonly metadata: Readonly<Record<string, string>>;
}

interface Upload {
  readonly key: string;
  readonly metadata: Readonly<Record<string, string>>;
  readonly parts: Map<number, Buffer>;
}

/** The page size of a listing. It is small so that tests see several pages. */
const LISTED_AT_ONCE = 3;

const escaped = (text: string): string => text.replaceAll('&', '&amp;');

export class S3Server {
  readonly objects = new Map<string, StoredObject>();
  readonly uploads = new Map<string, Upload>();
  /** The requests so far, such as `PUT a1-000001/log-1`. */
  readonly requests: string[] = [];
  /** Chooses the fault for each request. The `request` argument has the same format as the entries of `requests`. */
  faultFor: (request: string, headers: IncomingHttpHeaders) => Fault | null = () => null;
  /** Whether a write with If-None-Match replaces an existing object. */
  ignoresConditions = false;

  private constructor(private readonly server: Server) {}

  static async start(): Promise<S3Server> {
    const server = createServer();
    const s3 = new S3Server(server);
    server.on('request', (request, response) => void s3.#serve(request, response).catch(() => response.destroy()));
    await once(server.listen(0, '127.0.0.1'), 'listening');
    return s3;
  }

  /** The variables that point the SDK at this server. */
  get environment(): Record<string, string> {
    const { port } = this.server.address() as AddressInfo;
    const isolated = isolatedAwsEnvironment(`http://127.0.0.1:${port}`);
    return { ...isolated, AWS_ACCESS_KEY_ID: 'id', AWS_SECRET_ACCESS_KEY: 'secret', AWS_REGION: 'eu-test-1' };
  }

  async stop(): Promise<void> {
    this.server.closeAllConnections();
    await new Promise((resolve) => this.server.close(resolve));
  }

  async #serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const url = new URL(request.url!, 'http://s3');
    const virtualHost = request.headers.host?.startsWith('films.') ? '/films' : '';
    const [, bucket, ...path] = (virtualHost + url.pathname).split('/').map(decodeURIComponent);
    const key = path.join('/');
    const body = await buffer(request);
    const line = `${request.method} ${key}${url.searchParams.has('uploadId') ? '?part' : url.searchParams.has('uploads') ? '?uploads' : ''}`;
    this.requests.push(line);
    const fault = this.faultFor(line, request.headers);
    const respond = (canned: CannedResponse): void => void response.writeHead(canned.status, canned.headers).end(canned.body);
    const reject = (status: number, code: string): void => respond(s3Error(status, code));
    if (fault === 'stall') return;
    if (fault !== null && typeof fault === 'object') return respond(fault);
    if (fault === 'throttle') return reject(503, 'SlowDown');
    if (fault === 'refuse') return reject(403, 'AccessDenied');
    if (!request.headers.authorization?.includes('Credential=id/')) return reject(403, 'InvalidAccessKeyId');
    if (createHash('sha256').update(body).digest('hex') !== request.headers['x-amz-content-sha256'])
      return reject(400, 'XAmzContentSHA256Mismatch');
    const md5 = request.headers['content-md5'];
    if (md5 !== undefined && md5 !== createHash('md5').update(body).digest('base64')) return reject(400, 'BadDigest');
    if (bucket !== 'films') return reject(404, 'NoSuchBucket');
    const [status, content, headers = {}] = this.#respond(request, key, url.searchParams, body);
    if (fault === 'lose') return void response.destroy();
    response.writeHead(status, { ...headers, 'content-length': content.length });
    if (fault === 'break') response.write(content.subarray(0, content.length / 2), () => response.destroy());
    else if (fault === 'trail-off') response.write(content.subarray(0, content.length / 2));
    else response.end(request.method === 'HEAD' ? undefined : content);
  }

  #respond(
    request: IncomingMessage,
    key: string,
    query: URLSearchParams,
    body: Buffer,
  ): [number, Buffer, Record<string, string>?] {
    const metadata = Object.fromEntries(
      Object.entries(request.headers).filter(([name]) => name.startsWith('x-amz-meta-')),
    ) as Record<string, string>;
    const xml = (text: string): [number, Buffer] => [200, Buffer.from(`<?xml version="1.0"?>${text}`)];
    const upload = this.uploads.get(query.get('uploadId') ?? '');
    if (query.has('uploadId') && upload === undefined) return [404, Buffer.from('<Error><Code>NoSuchUpload</Code></Error>')];
    switch (request.method) {
      case 'PUT':
        if (upload !== undefined) {
          upload.parts.set(Number(query.get('partNumber')), body);
          return [200, Buffer.alloc(0), { etag: `"${query.get('partNumber')}"` }];
        }
        if (request.headers['if-none-match'] === '*' && !this.ignoresConditions && this.objects.has(key))
          return [412, Buffer.from('<Error><Code>PreconditionFailed</Code></Error>')];
        this.objects.set(key, { bytes: body, metadata });
        return [200, Buffer.alloc(0), { etag: '"whole"' }];
      case 'POST': {
        if (upload === undefined) {
          const id = randomUUID();
          this.uploads.set(id, { key, metadata, parts: new Map() });
          return xml(`<R><UploadId>${id}</UploadId></R>`);
        }
        const tags = [...body.toString().matchAll(/<ETag>(?:&quot;|")(\d+)(?:&quot;|")<\/ETag>/g)];
        this.objects.set(key, {
          bytes: Buffer.concat(tags.map(([, number]) => upload.parts.get(Number(number))!)),
          metadata: upload.metadata,
        });
        this.uploads.delete(query.get('uploadId')!);
        return xml('<R/>');
      }
      case 'DELETE':
        if (upload === undefined) this.objects.delete(key);
        else this.uploads.delete(query.get('uploadId')!);
        return [204, Buffer.alloc(0)];
      default:
        if (query.has('uploads')) return xml(`<R>${this.#unfinished()}</R>`);
        return key === '' ? xml(this.#page(query)) : this.#object(request, key);
    }
  }

  #unfinished(): string {
    const elements = [...this.uploads].map(
      ([id, { key }]) => `<Upload><Key>${escaped(key)}</Key><UploadId>${id}</UploadId></Upload>`,
    );
    return elements.join('');
  }

  #page(query: URLSearchParams): string {
    const after = query.get('continuation-token') ?? '';
    const keys = [...this.objects.keys()].filter((key) => key.startsWith(query.get('prefix') ?? '') && key > after).sort();
    const page = keys.slice(0, LISTED_AT_ONCE);
    const contents = page.map(
      (key) => `<Contents><Key>${escaped(key)}</Key><Size>${this.objects.get(key)!.bytes.length}</Size></Contents>`,
    );
    const isTruncated = keys.length > page.length;
    return `<R>${contents.join('')}<IsTruncated>${isTruncated}</IsTruncated>${isTruncated ? `<NextContinuationToken>${escaped(page.at(-1)!)}</NextContinuationToken>` : ''}</R>`;
  }

  #object({ headers }: IncomingMessage, key: string): [number, Buffer, Record<string, string>?] {
    const object = this.objects.get(key);
    if (object === undefined) return [404, Buffer.from('<Error><Code>NoSuchKey</Code></Error>')];
    const [, from, to] = /^bytes=(\d+)-(\d+)$/.exec(headers.range ?? '') ?? [];
    const bytes = from === undefined ? object.bytes : object.bytes.subarray(Number(from), Number(to) + 1);
    return [from === undefined ? 200 : 206, bytes, object.metadata];
  }
}
