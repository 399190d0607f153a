import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import type { z } from 'zod';
import { storedValue } from '@app/privacy';
import { describeList, type ListDeclaration } from '@app/services';
import { openSource } from '../sources/open-source.js';
import { itemsIn, sourceOptions } from './imported.js';

/** Imports into the shared map `cart`, and returns `[row, item, date, value]` for each item. `--declaration` takes any name. */
export async function importedCart(
  text: string | Buffer,
  value: z.ZodType | undefined,
  flags = '',
  owner?: string,
  upgrade?: object,
) {
  const directory = mkdtempSync(path.join(tmpdir(), 'declared-'));
  try {
    const file = path.join(directory, 'cart');
    writeFileSync(file, text);
    const { column: columns = {}, ...options } = sourceOptions(flags);
    const cart = { name: 'cart', list: { kind: 'map', shared: true, upgrade, ...(value && { value }) } } as ListDeclaration;
    const declared = { list: describeList(cart), declaration: 'declaration' in options ? cart : undefined, owner, columns };
    const clock = { wallMs: () => Date.parse('2025-06-01') };
    const { source, table, reading } = await openSource(file, { ...options, declared }, { clock });
    const items = Object.entries(await itemsIn(source, table)).flatMap(([row, all]) =>
      all.map((one) => [row, one.item, new Date(one.writtenAtMs).toISOString(), storedValue(one.value)]),
    );
    source.close();
    return { items, reading };
  } finally {
    rmSync(directory, { recursive: true });
  }
}

export const importedValues = async (...args: Parameters<typeof importedCart>): Promise<unknown[]> =>
  (await importedCart(...args)).items.map((item) => item[3]);
