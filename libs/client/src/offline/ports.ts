/** What the offline queue needs in addition to the client's ports. */
import type { Cancel } from '../core/index.js';
import { mistake } from '../client-error.js';
import { platform } from '../platform.js';
import type { ClientPorts } from '../ports.js';
import type { OfflineOptions, QueueStorage } from './interfaces.js';

export interface OfflinePorts {
  readonly storage: QueueStorage;
  /** Runs a task while no other window runs one with the same name. Null if the platform has no locks. */
  readonly lock: (<Result>(name: string, task: () => Promise<Result>) => Promise<Result>) | null;
  /** Whether any window holds the lock with this name. */
  readonly isLocked: (name: string) => boolean | Promise<boolean>;
  /** Calls `listener` when another window writes the key, if the storage reports that. */
  onStored(key: string, listener: () => void): Cancel;
  /** The device's time, in ISO 8601. */
  now(): string;
}

type StorageListener = (event: { readonly key: string | null }) => void;

interface Windows {
  /** Added in Chromium 69, and present only in secure contexts. */
  readonly navigator?: {
    readonly locks?: {
      request(name: string, options: { readonly ifAvailable?: boolean }, task: (lock: unknown) => unknown): Promise<any>;
    };
  };
  readonly addEventListener?: (type: 'storage', listener: StorageListener) => void;
  readonly removeEventListener?: (type: 'storage', listener: StorageListener) => void;
}

/** @throws ClientError if there is no storage */
export function platformOfflinePorts(ports: ClientPorts, { queueStorage }: OfflineOptions): OfflinePorts {
  const storage = queueStorage || ports.storage;
  if (!storage) throw mistake('the offline queue needs storage: pass `queueStorage`');
  const windows = platform as unknown as Windows;
  const locks = platform.location && windows.navigator && windows.navigator.locks;
  return {
    storage,
    lock: locks ? (name, task) => locks.request(name, {}, task) : null,
    isLocked: (name) => !!locks && locks.request(name, { ifAvailable: true }, (lock) => !lock),
    onStored(key, listener) {
      const filter: StorageListener = (event) => void (event.key === key && listener());
      if (windows.addEventListener) windows.addEventListener('storage', filter);
      return () => windows.removeEventListener && windows.removeEventListener('storage', filter);
    },
    now: () => new Date().toISOString(),
  };
}
