import { localPath } from '@app/environment';

/** Expands `~/`, which a shell does not expand in quotes or URLs. Other paths are unchanged, so that messages show them as given. */
export const withHome = (name: string): string => (name.startsWith('~/') ? localPath(name, 'the file') : name);
