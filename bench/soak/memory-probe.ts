/**
 * A preload that reports how much memory its process needs. live-memory.ts attaches it, and asks it on file descriptor 3.
 *
 * Private memory alone is a sawtooth, because V8 lets the heap grow to three times its live size. The probe therefore first releases
 * all garbage, in the way that an idle host does (idle-memory.ts).
 */
import { readFileSync } from 'node:fs';
import { Socket } from 'node:net';
import { getHeapStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import type { LiveMemory } from './live-memory.js';

const CHANNEL_DESCRIPTOR = 3;

function measure(): LiveMemory {
  setFlagsFromString('--expose-gc');
  // A regular collection keeps the pages that it frees in a pool outside the heap, where they would count as native memory.
  runInNewContext("gc({ type: 'major', flavor: 'last-resort' })");
  const { dlopen } = process.getBuiltinModule('node:ffi');
  dlopen('libc.so.6', { malloc_trim: { arguments: ['uint64'], return: 'int32' } }).functions.malloc_trim(0n);
  const heap = getHeapStatistics();
  const privateBytes = 1_024 * Number(/^RssAnon:\s+(\d+) kB/m.exec(readFileSync('/proc/self/status', 'utf8'))![1]);
  return {
    heapMb: heap.used_heap_size / 1e6,
    nativeMb: (privateBytes - heap.total_physical_size) / 1e6,
    externalMb: heap.external_memory / 1e6,
  };
}

const channel = new Socket({ fd: CHANNEL_DESCRIPTOR }).unref();
channel.on('data', () => channel.write(JSON.stringify(measure())));
// The process must not crash because the benchmark has stopped waiting.
channel.on('error', () => {});
