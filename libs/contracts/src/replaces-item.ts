import type { Item } from './store-messages.js';

type Content = Pick<Item, 'value' | 'writtenAtMs'>;

/**
 * Whether an imported item replaces a stored one. No write makes an item older, so an earlier date never does.
 * @param stored dated by its last write
 */
export const replacesItem = (imported: Content, stored: Content): boolean =>
  imported.writtenAtMs === stored.writtenAtMs
    ? imported.value.length !== stored.value.length || imported.value.some((byte, at) => byte !== stored.value[at])
    : imported.writtenAtMs > stored.writtenAtMs;
