import { localPath } from '@app/config';

/** Expands `~/`, which a shell leaves as it is in quotes and URLs. Other names are kept, so that messages show them as given. */
export const withHome = (name: string): string => (name.startsWith('~/') ? localPath(name, 'the file') : name);
