// The programs spend much of their time in these classes, so this file is always optimized.
#include "libraries.hpp"

template class std::basic_string<char>;
template class std::basic_string_view<char>;
template class std::vector<std::string>;
