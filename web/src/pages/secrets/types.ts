export interface Secret {
  name: string;
  version: number;
  modify_time: number;
  modified_by: string;
  /** False if the node lacks the key that encrypts the secret. */
  readable: boolean;
}
