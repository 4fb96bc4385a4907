import type { User } from '../api/types';

/** The API gives a user as a name, or as an object with further fields. */
export const nameOf = (user?: User | null) => (typeof user === 'string' ? user : user?.name);
