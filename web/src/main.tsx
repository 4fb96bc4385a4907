import './styles/index.css';
import { QueryClientProvider } from '@tanstack/react-query';
import { RouterProvider } from '@tanstack/react-router';
import { createRoot } from 'react-dom/client';
import { queryClient } from './api/queries';
import { LoginGate } from './frame/SignIn';
import { followSystemTheme } from './lib/settings';
import { router } from './routes';

followSystemTheme();
createRoot(document.getElementById('root') as HTMLElement).render(
  <QueryClientProvider client={queryClient}>
    <LoginGate>
      <RouterProvider router={router} />
    </LoginGate>
  </QueryClientProvider>,
);
