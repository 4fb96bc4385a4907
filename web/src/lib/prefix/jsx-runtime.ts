// The build compiles JSX to these functions, so that no link or image can miss the path prefix or
// the scope.
import * as react from 'react/jsx-runtime';
import { browserUrl, SCOPE } from '../scope';
import { PATH_PREFIX, withPrefix } from './paths';

function prefixing(create: typeof react.jsx): typeof react.jsx {
  if (!PATH_PREFIX && !SCOPE.project) return create;
  return (type, props, key) => {
    const attributes = props as Record<string, unknown>;
    const [name, complete] = type === 'a' ? ['href', browserUrl] : ['src', withPrefix];
    const url = typeof type === 'string' && attributes[name];
    return create(
      type,
      typeof url === 'string' ? { ...attributes, [name]: complete(url) } : props,
      key,
    );
  };
}

export { Fragment } from 'react/jsx-runtime';
export const jsx = prefixing(react.jsx);
export const jsxs = prefixing(react.jsxs);
