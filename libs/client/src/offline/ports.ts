/** What the offline queue needs in addition to the client's ports. */
import type { Cancel } from '../core/index.js';
import { mistake } from '../client-error.js';
import { platform } from '../platform.js';
import type { ClientPorts } from '../ports.js';
import type { OfflineOptions, QueueStorage } from './interfaces.js';

export interface OfflinePorts {
  readonly storage: QueueStorage;
  /** Runs a task while no other window runs one with the same name. Null if the platform has no locks, or once it has denied one. */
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
      request<T>(name: string, options: { readonly ifAvailable?: boolean }, task: (lock: unknown) => T | Promise<T>): Promise<T>;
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
  let locks = platform.location && windows.navigator && windows.navigator.locks;
  /** A sandboxed frame, or a page whose site data is blocked, is denied every lock. It then works like a page without locks. */
  const request = async <T>(name: string, ifAvailable: boolean, task: (lock: unknown) => T | Promise<T>): Promise<T> => {
    let isGranted = false;
    try {
      if (locks) return await locks.request(name, { ifAvailable }, (lock) => ((isGranted = true), task(lock)));
    } catch (error) {
      if (isGranted) throw error;
      locks = undefined;
    }
    return task(true);
  };
  const lock: OfflinePorts['lock'] = (name, task) => request(name, false, task);
  return {
    storage,
    get lock() {
      return locks ? lock : null;
    },
    isLocked: (name) => !!locks && request(name, true, (held) => !held),
    onStored(key, listener) {
      const filter: StorageListener = (event) => {
        if (event.key === key) listener();
      };
      if (windows.addEventListener) windows.addEventListener('storage', filter);
      return () => windows.removeEventListener && windows.removeEventListener('storage', filter);
    },
    now: () => new Date().toISOString(),
  };
}
