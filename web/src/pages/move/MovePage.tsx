import { CreatePage } from '../new/NewPage';

export default function MovePage() {
  return <CreatePage type="Copy" />;
}
