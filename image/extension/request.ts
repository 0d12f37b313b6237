import { ServerConnection } from '@jupyterlab/services';

/**
 * Calls a JSON route of the Jupyter server with the page's credentials. An empty response gives `null`.
 * @param path relative to the server's base URL, and already percent-encoded
 * @throws {ServerConnection.ResponseError} with the server's message, if the status is not 2xx
 * @throws {ServerConnection.NetworkError} if there is no response
 */
export async function request<T>(path: string, init: RequestInit = {}): Promise<T> {
  const settings = ServerConnection.makeSettings();
  const response = await ServerConnection.makeRequest(settings.baseUrl + path, init, settings);
  if (!response.ok) throw await ServerConnection.ResponseError.create(response);
  return JSON.parse((await response.text()) || 'null') as T;
}

export const hasStatus = (error: unknown, status: number): boolean =>
  error instanceof ServerConnection.ResponseError && error.response.status === status;
