/**
 * A synchronous Cassandra session, which lets tests in virtual time use a real server: no virtual time passes during a query. A
 * worker thread holds the connection, and the calling thread blocks until the response arrives.
 */
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { MessageChannel, receiveMessageOnPort, Worker } from 'node:worker_threads';
import type { CqlRows, CqlSession, CqlSessionOptions } from '@app/cassandra-store';

const ANSWER_WITHIN_MS = 30_000;

export interface BlockingSession {
  readonly execute: (...words: Parameters<CqlSession['execute']>) => CqlRows;
  readonly batch: (...words: Parameters<CqlSession['batch']>) => CqlRows;
  close(): Promise<void>;
}

export function blockingSession(options: CqlSessionOptions): BlockingSession {
  const { port1: port, port2 } = new MessageChannel();
  const signal = new Int32Array(new SharedArrayBuffer(4));
  const driver = pathToFileURL(path.resolve('dist/apps/cassandra/driver.js')).href;
  const worker = new Worker(new URL('cql-worker.mjs', import.meta.url), {
    workerData: { port: port2, signal, driver, options },
    transferList: [port2],
  });
  const ask = (method: 'execute' | 'batch', words: readonly unknown[]): CqlRows => {
    const before = Atomics.load(signal, 0);
    port.postMessage({ method, words });
    if (Atomics.wait(signal, 0, before, ANSWER_WITHIN_MS) === 'timed-out')
      throw new Error(`no answer within ${ANSWER_WITHIN_MS} ms`);
    const { value, error } = receiveMessageOnPort(port)!.message as { value: CqlRows; error?: object };
    if (error !== undefined) throw Object.assign(new Error(), error);
    return value;
  };
  return {
    execute: (...words) => ask('execute', words),
    batch: (...words) => ask('batch', words),
    close: async () => {
      port.close();
      await worker.terminate();
    },
  };
}
