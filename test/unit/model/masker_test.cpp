#include "runtime/base/masker.hpp"

#include <doctest/doctest.h>

using namespace tutti;

TEST_CASE("a value is masked wherever the stream is cut") {
  const masker all{{"hunter2", "ter2-go", "abab", "first line\nsecond line\n"}};
  const std::string text = "hunhunter2-go ababab, second line\r\nfirst line\nsecond line\nhunter";
  const std::string wanted = "hun*** ***, ***\r\n***hunter";
  CHECK(all.mask(text) == wanted);
  for (std::size_t size = 1; size <= text.size(); ++size) {
    auto stream = all;
    std::string got;
    for (std::size_t at = 0; at < text.size(); at += size)
      got += stream.feed(text.substr(at, size));
    CHECK(got + stream.finish() == wanted);
  }
}

TEST_CASE("only what may begin a value is held back") {
  masker stream{{"hunter2", "swordfish", "tiger"}};
  CHECK(stream.feed("ready\nhun") == "ready\n");
  CHECK(stream.feed("gry\n") == "hungry\n");
}

TEST_CASE("a value is masked as JSON and URLs spell it") {
  const masker all{std::vector<std::string>{"p\"ä/<😀"}};
  for (const auto* text : {R"(p\"ä/<😀)", R"(p\"\u00e4\/<\ud83d\ude00)", R"(p\"ä/\u003c😀)",
                           "p%22%C3%A4%2F%3C%F0%9F%98%80"})
    CHECK(all.mask(text) == "***");
}

TEST_CASE("a password is masked within a basic authorization") {
  CHECK(masker{std::vector<std::string>{"open sesame"}}.mask("QWxhZGRpbjpvcGVuIHNlc2FtZQ==")
        == "QWxhZGRpbjpv***Q==");
}
