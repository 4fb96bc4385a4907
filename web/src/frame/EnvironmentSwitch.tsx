export const useEnvironmentFilter = (): { env?: string } => ({});
