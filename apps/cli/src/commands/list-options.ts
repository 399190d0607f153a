/** The options with which the data commands select a list and its owner. */
import { Option } from '@commander-js/extra-typings';
import { lastValueFrom } from 'rxjs';
import { type CallContext, ID_PATTERN, serviceContext } from '@app/contracts';
import type { TableScan } from '@app/list-store';
import type { Connection } from '@app/migration-control';
import { distinctNameOf, findList, knownLists, listsNamed, type NamedList, type Owner, registerStoredLists } from '@app/privacy';
import { UsageError } from '@app/terminal';
import { systemClock } from '@app/time';

type Engine = Connection['engine'];

const CALL_TIMEOUT_MS = 30_000;
export const callContext = (): CallContext => serviceContext('users', systemClock.monotonicMs() + CALL_TIMEOUT_MS);

export function readGroup(text: string): string {
  if (ID_PATTERN.test(text)) return text;
  throw new UsageError(`--group is ${JSON.stringify(text)}: expected 1 to 128 characters of A-Z a-z 0-9 . _ ~ -`);
}

export const groupOption = (text: string) => new Option('--group <group>', text).argParser(readGroup).conflicts('user');

export function ownerOf({ user, group }: { readonly user?: string; readonly group?: string }): Owner | undefined {
  const id = group ?? user;
  return id === undefined ? undefined : { id, isGroup: group !== undefined };
}

export const servingStore = ({ sides, migration }: Engine): TableScan => sides[migration?.plan.serving ?? 'old']!.store;

export const registerAll = (engine: Engine): Promise<void> =>
  registerStoredLists(engine.store, servingStore(engine), callContext);

/**
 * @param isGroup whether the selected owner is a group, if there is one
 * @throws TriptychError as `findList` does
 */
export async function listNamed(engine: Engine, name: string, isGroup?: boolean): Promise<NamedList> {
  const read = (): Promise<NamedList[]> => lastValueFrom(knownLists(engine.store, callContext));
  if (listsNamed(await read(), name).length === 0) await registerAll(engine);
  return findList(await read(), name, isGroup);
}

/** Like `listNamed`, but returns the list's name in the subject of an erasure or an export. */
export async function storedNameOf(engine: Engine, name: string, isGroup: boolean): Promise<string> {
  const list = await listNamed(engine, name, isGroup);
  return distinctNameOf(list, await lastValueFrom(knownLists(engine.store, callContext)));
}
